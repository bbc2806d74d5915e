regions:
  - {name: a, cloud: aws/us-east-1, etcd_members: 2, fate: {account: "123456789012", country: US}}
  - {name: b, failure_domain: west, etcd_members: 0, fate: {account: spare, country: NO}}
  - {name: c, etcd_members: 1, fate: {failure_domain: west, account: spare, country: US}}
accepted_fates:
  - {fate: country, reason: the law}
  - {fate: region=a, takes: etcd}
  - {fate: account=spare, takes: [vantages, room]}
