package main

import (
	"bytes"
	"errors"
	"os"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
)

// requestsInLog returns every request that the cluster applied, in order. etcd's parser does not support some queries or the
// transactions that acquire and renew a lock, so it reads a copy of the log. In the copy, such a transaction is a put if it
// succeeded, and is empty otherwise.
func requestsInLog(log *zap.Logger, dataDir string) ([]model.EtcdRequest, error) {
	state, entries, err := report.ReadAllWALEntries(log, datadir.ToWALDir(dataDir))
	if err != nil {
		return nil, err
	}
	locks := map[string]*etcdserverpb.PutRequest{}
	for _, entry := range entries {
		if entry.GetType() != raftpb.EntryNormal {
			continue
		}
		var request etcdserverpb.InternalRaftRequest
		if proto.Unmarshal(entry.Data, &request) != nil {
			// Up to 3.5 a member publishes its name by a request to the store of etcd 2.
			entry.Data = nil
			continue
		}
		if request.Alarm != nil || request.AuthRoleList != nil {
			// These queries pass through raft, but write nothing. The agents' barrier lists the roles.
			entry.Data = nil
		}
		if request.LeaseRevoke != nil {
			for key, held := range locks {
				if held.Lease == request.LeaseRevoke.ID {
					delete(locks, key)
				}
			}
		}
		if request.Txn == nil || len(request.Txn.Compare) != 1 {
			continue
		}
		compare := request.Txn.Compare[0]
		held := locks[string(compare.Key)]
		var succeeded bool
		switch compare.Target {
		case etcdserverpb.Compare_CREATE:
			succeeded = held == nil
		case etcdserverpb.Compare_VALUE:
			succeeded = held != nil && bytes.Equal(held.Value, compare.GetValue())
		default:
			continue
		}
		put := request.Txn.Success[0].GetRequestPut()
		entry.Data = nil
		if succeeded {
			locks[string(put.Key)] = put
			if entry.Data, err = proto.Marshal(&etcdserverpb.InternalRaftRequest{Header: request.Header, Put: put}); err != nil {
				return nil, err
			}
		}
	}
	dir, err := os.MkdirTemp("", "etcd-log-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	readable, err := wal.Create(log, datadir.ToWALDir(dir), nil)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(readable.Save(state, entries), readable.Close()); err != nil {
		return nil, err
	}
	return report.PersistedRequests(log, []string{dir})
}
