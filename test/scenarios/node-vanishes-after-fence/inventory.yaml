cluster: home
api:
  endpoints:
    - https://10.0.0.11:8006
    - https://10.0.0.12:8006
    - https://10.0.0.13:8006
    - https://10.0.0.14:8006
    - https://10.0.0.15:8006
  token: env:PROXWARDEN_TOKEN
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
nodes:
  pve1: $plug
  pve2: $plug
  pve3: $plug
  pve4: $plug
  pve5:
    fence:
      - http:
          off: { url: 'http://10.0.0.8/plug/pve5/relay?turn=off' }
          status: { url: 'http://10.0.0.8/plug/pve5/relay', field: ison, off: false }
      - manual
defaults: $automatic
containers: $web-and-db
