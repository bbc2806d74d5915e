# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: gtm
description: The nodes of one region of gtm, a global traffic manager and DR coordinator
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.27.0-0"
keywords: [dns, gslb, failover]
