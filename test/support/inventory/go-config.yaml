proxmox:
  endpoint: https://10.0.0.11:8006/api2/json
  username: proxwarden@pve
  token_id: cli
  secret: example-secret
  insecure: true
backup:
  storage: nas
  backup_dir: dump
  retention_days: 14
monitoring:
  interval: 1m30s
  timeout: 2.5s
  failure_threshold: 1
  containers:
    - id: 102
      name: Web Shop
      priority: 2
      storage: local
      failover_nodes: [pve3, pve2]
      health_checks:
        - type: http
          target: 127.0.0.1
          port: 8080
          path: /
failover:
  auto_failover: true
  max_retries: 4
  backup_before_failover: false
  pre_failover_hooks:
    - echo "before $CONTAINER_ID $CONTAINER_NAME" >>~/hooks.log
  post_failover_hooks:
    - |
      cd
      echo "after $CONTAINER_ID $CONTAINER_NAME" >>hooks.log
logging:
  level: warning
  format: json
  file: cron.log
