// Package embed stands in for etcd's package of this name, as far as Kubernetes' storage tests use it.
//
// It starts no server. It asks the check, at the Unix socket that SYNOD_STORES names, for a gateway to a new cluster:
// it sends the gateway's options in a line and gets its URL in a line. The cluster lives as long as the connection.
package embed

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	"go.uber.org/zap"
)

// Config has the settings that the tests make. Only WatchProgressNotifyInterval reaches the gateway.
type Config struct {
	WatchProgressNotifyInterval time.Duration

	Name, Dir, InitialCluster             string
	ListenPeerUrls, AdvertisePeerUrls     []url.URL
	ListenClientUrls, AdvertiseClientUrls []url.URL
	UnsafeNoFsync                         bool
	QuotaBackendBytes                     int64
	ClientTLSInfo                         transport.TLSInfo
	ZapLoggerBuilder                      func(*Config) error
}

func NewConfig() *Config                                  { return &Config{} }
func NewZapLoggerBuilder(*zap.Logger) func(*Config) error { return nil }
func (*Config) InitialClusterFromName(string) string      { return "" }

// Etcd is a cluster with its gateway.
type Etcd struct {
	Server *Server
	errors chan error
}

// Server is the gateway.
type Server struct {
	check *net.UnixConn
	url   string
}

// StartEtcd returns once the gateway can order a write.
func StartEtcd(config *Config) (*Etcd, error) {
	check, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: os.Getenv("SYNOD_STORES")})
	if err != nil {
		return nil, fmt.Errorf("these tests are run by `checks/run kubernetes`: %w", err)
	}
	options := ""
	if interval := config.WatchProgressNotifyInterval; interval != 0 {
		options = "--watch-progress-notify-interval=" + interval.String()
	}
	fmt.Fprintln(check, options)
	line, err := bufio.NewReader(check).ReadString('\n')
	if err != nil {
		check.Close()
		return nil, fmt.Errorf("the check has started no cluster: %w", err)
	}
	return &Etcd{&Server{check, strings.TrimSpace(line)}, make(chan error)}, nil
}

// Err reports nothing: the check itself watches the processes.
func (etcd *Etcd) Err() <-chan error { return etcd.errors }

func (etcd *Etcd) Close() {
	etcd.Server.Stop()
	close(etcd.errors)
}

// Stop waits until the cluster is gone, so that its end does not slow the next test.
func (server *Server) Stop() {
	server.check.CloseWrite()
	io.Copy(io.Discard, server.check)
	server.check.Close()
}

func (*Server) ReadyNotify() <-chan struct{} {
	ready := make(chan struct{})
	close(ready)
	return ready
}

func (server *Server) Cluster() *Server     { return server }
func (server *Server) ClientURLs() []string { return []string{server.url} }
