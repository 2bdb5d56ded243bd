"""What operators do to a running cluster: changes, upgrades, backups and undos."""
