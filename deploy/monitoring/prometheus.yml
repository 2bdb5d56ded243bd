# The settings of a Prometheus that runs on the machine of a replica or a gateway. Leave out the job that you lack.
# The rules and the dashboard rely on the names of the jobs, and on the label `cluster`.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files:
  - alerts.yml
scrape_configs:
  - job_name: synod-replica
    static_configs:
      - targets: ["127.0.0.1:7601"]
        labels: {cluster: synod}
  - job_name: synod-gateway
    static_configs:
      - targets: ["127.0.0.1:2379"]
        labels: {cluster: synod}
  # The node exporter of each machine that saves backups, checks encrypted values or is a witness. The rules expect one
  # of these of every target with the label `cluster`. List them here, because service discovery forgets a dead machine.
  - job_name: node
    static_configs:
      - targets: ["127.0.0.1:9100"]
        labels: {cluster: synod}
