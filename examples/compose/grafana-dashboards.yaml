apiVersion: 1
providers:
  - name: Dohle
    type: file
    options: {path: /dashboards}
