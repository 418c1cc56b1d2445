package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.uber.org/zap"
	"golang.org/x/time/rate"
)

// recordMax ends a recording that nobody ends.
const recordMax = 30 * time.Minute

// lastMax is for the last write, and for every watcher to see it. One on a member that has lost data may never do.
const lastMax = 30 * time.Second

// traffics are those without leases and bare deletions: one of these that nobody answered can take the judge minutes, since nothing tells
// which one of the log it was.
var traffics = map[string]traffic.Traffic{"etcd": traffic.EtcdPut, "kubernetes": traffic.Kubernetes}

// record sends traffic through every member until stdin ends. Beside it, a watcher of each member sees every change.
func record(log *zap.Logger, dir, name string) error {
	kind, found := traffics[name]
	if !found {
		return fmt.Errorf("there is no traffic %q", name)
	}
	endpoints, err := forwardAll(strings.Split(os.Getenv("ETCDCTL_ENDPOINTS"), ","))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), recordMax)
	defer cancel()
	finish := make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		close(finish)
	}()
	start, ids := time.Now(), identity.NewIDProvider()
	clients, watchers := client.NewSet(ids, start), client.NewSet(ids, start)
	lastRevision, watched := make(chan int64, 1), make(chan error, 1)
	go func() {
		watched <- client.CollectClusterWatchEvents(ctx, client.CollectClusterWatchEventsParam{
			Lg: log, Endpoints: endpoints, MaxRevisionChan: lastRevision, ClientSet: watchers,
		})
	}()
	if err := errors.Join(send(ctx, log, kind, endpoints, clients, finish), writeLast(ctx, endpoints[0], clients)); err != nil {
		return err
	}
	reports := clients.Reports()
	lastRevision <- report.OperationsMaxRevision(reports)
	// Without watchers there is still a history to judge.
	select {
	case err = <-watched:
		reports = slices.Concat(reports, watchers.Reports())
	case <-time.After(lastMax):
		err = errors.New("a watcher was not shown the last revision")
	}
	history, unsaved := report.NewTestReport(log, dir, nil, &report.TrafficDetail{ExpectUniqueRevision: kind.ExpectUniqueRevision()})
	if unsaved != nil {
		return unsaved
	}
	history.SetClientReports(reports)
	return errors.Join(err, history.SaveEtcdData())
}

// send returns when finish is closed and every client has its last answer.
func send(ctx context.Context, log *zap.Logger, kind traffic.Traffic, endpoints []string, clients *client.ClientSet, finish <-chan struct{}) error {
	// The judge's time grows exponentially with concurrent and unanswered requests, and a busy machine causes more of both.
	// The traffic therefore has fewer clients, a lower rate and a longer timeout than in etcd's own tests.
	traffic.RequestTimeout = 5 * time.Second
	profile := traffic.KeyValueVeryLow
	profile.MemberClientCount = len(endpoints)
	profile.ClusterClientCount = 1
	profile.MaximalQPS = 30
	profile.BurstableQPS = 4
	watches := traffic.WatchDefault
	watches.MemberClientCount = len(endpoints)
	watches.ClusterClientCount = 1
	limiter := rate.NewLimiter(rate.Limit(profile.MaximalQPS), profile.BurstableQPS)
	keys, objects := traffic.NewKeyStore(10, "key"), traffic.NewKubernetesStorage()
	var sending sync.WaitGroup
	defer sending.Wait()
	return errors.Join(
		traffic.SimulateKeyValueTraffic(ctx, &sending, &profile, endpoints, clients, kind, traffic.RunTrafficLoopParam{
			QPSLimiter:                         limiter,
			IDs:                                clients.IdentityProvider(),
			NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(profile.MaxNonUniqueRequestConcurrency),
			KeyStore:                           keys,
			Storage:                            objects,
			Finish:                             finish,
		}),
		traffic.SimulateWatchTraffic(ctx, &sending, &watches, endpoints, clients, kind, traffic.RunWatchLoopParam{
			Config: watches, QPSLimiter: limiter, KeyStore: keys, Storage: objects, Finish: finish, Logger: log,
		}),
		// As an API server compacts, always: the other way panics where revisions go back, and that is what a loss looks like.
		traffic.SimulateCompactionTraffic(ctx, &sending, &traffic.CompactionDefault, endpoints, clients, traffic.Kubernetes, traffic.RunCompactLoopParam{
			Period: 2 * time.Second, Finish: finish,
		}),
	)
}

// writeLast writes through the member whose log is read: once it answers, that log has all that was acknowledged before.
func writeLast(ctx context.Context, endpoint string, clients *client.ClientSet) error {
	ctx, cancel := context.WithTimeout(ctx, lastMax)
	defer cancel()
	last, err := clients.NewClient([]string{endpoint})
	for range 3 {
		if err == nil {
			_, err = last.Put(ctx, "tombstone", "true")
		}
	}
	return err
}
