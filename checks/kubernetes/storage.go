// Package kubernetes pins the storage tests of k8s.io/apiserver, which `checks/run kubernetes` runs unchanged.
package kubernetes

import _ "k8s.io/apiserver/pkg/storage/etcd3"
