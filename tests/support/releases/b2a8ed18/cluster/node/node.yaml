node: {name: gtm-us-east, region: us-east}
data_dir: data
dns: {listen: [{address: 127.9.0.1, port: 5353}], threads: 1}
geo: {databases: []}
metrics: {listen: "127.9.0.1:9153"}
secret_key: {file: secret.key}
etcd: {endpoints: ["http://127.9.0.101:2379"]}
api: {socket: api.sock, listen: "127.9.0.1:8443", tls: {ca: tls/ca.pem, cert: tls/gtm-us-east.pem, key: tls/gtm-us-east.key}}
