node: {name: gtm-us-east, region: us-east}
data_dir: data
dns: {listen: [{address: 127.9.0.1, port: 5353}], threads: 1}
geo: {databases: []}
metrics: {listen: "127.9.0.1:9153"}
secret_key: {file: secret.key}
cluster_file: cluster.yaml
api: {socket: api.sock}
