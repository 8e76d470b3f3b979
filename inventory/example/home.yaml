# yaml-language-server: $schema=../schema.json
#
# The inventory of the simulated cluster: three nodes, four containers, a virtual machine, one NAS for the backups.
# Start the cluster with `proxwarden lab up`, then pass this directory to `--inventory`.
# A production inventory looks the same, with your own addresses. Keep it in git and review changes in pull requests.

# One file describes one cluster or stand-alone node.
cluster: home

# Access to the Proxmox VE API. List all nodes: if one does not respond, the next one is used.
api:
  endpoints:
    - https://127.0.0.1:18006
    - https://127.0.0.1:18016
    - https://127.0.0.1:18026
  # A reference to the API token, never the token itself: env:NAME or file:PATH (one line, USER@REALM!NAME=SECRET).
  token: file:.lab/token
  # The CA that signed the nodes' certificates. Alternative: { fingerprint: "AB:CD:…" }.
  tls: { ca: .lab/ca.pem }

# Canaries test the ProxWarden host's own network. Use devices that always respond, such as a gateway or a NAS.
# If fewer than half of them respond, ProxWarden assumes a local network problem and takes no action.
canaries:
  - tcp:127.0.0.1:18049 # the NAS
  - tcp:127.0.0.1:18071 # the smart plugs

# Fencing powers a node off before its guests start elsewhere. Here each node has a smart plug.
# `off` switches the plug, and `status` verifies it: the node is off when the response's `ison` field is false.
nodes:
  pve1:
    fence:
      - http:
          off: { url: 'http://127.0.0.1:18071/plug/pve1/relay?turn=off' }
          on: { url: 'http://127.0.0.1:18071/plug/pve1/relay?turn=on' }
          status: { url: 'http://127.0.0.1:18071/plug/pve1/relay', field: ison, off: false }
      - manual # or confirm that the node is off in `proxwarden failover --node pve1`
  pve2:
    fence:
      - http:
          off: { url: 'http://127.0.0.1:18071/plug/pve2/relay?turn=off' }
          on: { url: 'http://127.0.0.1:18071/plug/pve2/relay?turn=on' }
          status: { url: 'http://127.0.0.1:18071/plug/pve2/relay', field: ison, off: false }
      - manual
  pve3:
    fence:
      - http:
          off: { url: 'http://127.0.0.1:18071/plug/pve3/relay?turn=off' }
          on: { url: 'http://127.0.0.1:18071/plug/pve3/relay?turn=on' }
          status: { url: 'http://127.0.0.1:18071/plug/pve3/relay', field: ison, off: false }
      - manual

# Settings that every guest inherits and can override.
defaults:
  interval: 10s # how often `check-and-failover` polls; `init` uses the same value
  failureThreshold: 3 # consecutive failed polls before ProxWarden acts
  recoveryThreshold: 2 # consecutive successful polls before a guest counts as recovered
  serviceGrace: 0s # time for a failed service to recover on its own; typically 2m
  nodeGrace: 0s # time for an unresponsive node to recover; typically 2m
  backup:
    storage: nas
    maxAge: 24h # maximum data loss (RPO) without your confirmation
    beforeFailover: when-source-alive # if the node is online, create a fresh backup and restore that
  failover:
    auto: true # false: only alert, and you confirm each failover
    proof: stopped # start a copy only if the original is proven stopped or its node is fenced
    cooldown: 10s # minimum time between failovers of one guest; typically 1h
    maxPerDay: 50 # automatic failovers per guest and day; typically 2
    restoreStorage: local # storage for the copy's disks

# Limits on automatic failovers; typically 6 per hour.
limits: { failoversPerRun: 3, failoversPerHour: 30 }

guests:
  # The name server. It goes first when several guests fail over.
  dns:
    vmid: 101
    priority: 1
    nodes: [pve2, pve3] # target nodes, in order of preference
    checks: # all of them must pass
      - tcp: 127.0.0.1:18053
      - dns: { server: '127.0.0.1:18053', name: example.org, type: A }
    hooks:
      after: [hooks/log-failover.sh] # runs after the failover, and appends a line to .lab/hooks.log

  # The database. The check only opens a connection, with a longer timeout and more attempts.
  db:
    vmid: 103
    priority: 2
    nodes: [pve1, pve3]
    checks:
      - tcp: 127.0.0.1:18032
        timeout: 5s
        attempts: 3

  # A website. The check tests the status code and the content.
  web:
    vmid: 102
    priority: 3
    nodes: [pve3, pve2]
    checks:
      - http: { url: 'http://127.0.0.1:18080/', status: 200-399, body: web }

  # Monitored only: ProxWarden reports its health but never changes it. Use this mode to get started.
  wiki:
    vmid: 104
    mode: observe # the default is protect; off ignores the guest
    nodes: [pve1]
    checks:
      - http: http://127.0.0.1:18081/

  # Home Assistant in a VM. A VM takes the same settings as a container.
  homeassistant:
    vmid: 105
    priority: 4
    nodes: [pve2, pve3]
    checks:
      - http: http://127.0.0.1:18023/
