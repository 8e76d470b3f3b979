cluster: home
api: $three-nodes
shell: { ssh: { user: root } }
canaries: [tcp:10.0.0.1:53, tcp:10.0.0.9:8007]
notify:
  to:
    - email: { server: 'smtp://10.0.0.25:25', from: pw@example.org, to: [anna@example.org] }
defaults: $automatic
containers:
  web: $web
