module synod/client

go 1.24.0

require (
	filippo.io/edwards25519 v1.2.0
	github.com/BurntSushi/toml v1.6.0
	lukechampine.com/blake3 v1.5.3
)

require github.com/klauspost/cpuid/v2 v2.0.9 // indirect
