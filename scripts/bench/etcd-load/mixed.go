package main

import (
	"fmt"
	"math/rand"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// An ordinary application's requests. mixed-requests.ts makes the same ones to Quorate.

const (
	watched     = prefix + "watched/"
	fillWriters = 4
	fillKeys    = 100
)

var (
	sentAt        sync.Map
	mixedWatchers int
	latenciesLock sync.Mutex
	latenciesMs   = map[string][]float64{}
)

// prepareMixed fills the store, and opens a watch on each member.
func prepareMixed(client *clientv3.Client, members []string) {
	var writers sync.WaitGroup
	for writer := int64(0); writer < fillWriters; writer++ {
		writers.Add(1)
		go func(first int64) {
			defer writers.Done()
			for ; first < *storedKeys; first += fillWriters * fillKeys {
				puts := make([]clientv3.Op, fillKeys)
				for at := range puts {
					puts[at] = clientv3.OpPut(keyOf(first+int64(at)), value)
				}
				_, err := client.Txn(ctx).Then(puts...).Commit()
				must(err)
			}
		}(writer * fillKeys)
	}
	writers.Wait()
	mixedWatchers = len(members)
	for _, member := range members {
		changes := connect(member).Watch(ctx, watched, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		<-changes
		go timeEvents(changes)
	}
}

func timeEvents(changes clientv3.WatchChan) {
	for change := range changes {
		must(change.Err())
		for _, event := range change.Events {
			sent, _ := sentAt.Load(string(event.Kv.Key))
			record("watch", sent.(time.Time))
			atomic.AddInt64(&unseenBytes, -int64(len(value)))
		}
	}
}

func requestMixed(client *clientv3.Client, number int64) (err error) {
	key, draw, kind, sent := keyOf(rand.Int63n(*storedKeys)), rand.Float64(), "put", time.Now()
	switch {
	case draw >= 0.5:
		kind = "get"
		_, err = client.Get(ctx, key)
	case draw >= 0.25:
		kind = "txn"
		_, err = client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), ">", 0)).
			Then(clientv3.OpPut(key, value)).Else(clientv3.OpGet(key)).Commit()
	case draw >= *watchedRate/float64(*rate):
		_, err = client.Put(ctx, key, value)
	default:
		key = fmt.Sprint(watched, number)
		sentAt.Store(key, sent)
		if _, err = client.Put(ctx, key, value); err == nil {
			atomic.AddInt64(&unseenBytes, int64(mixedWatchers*len(value)))
		}
	}
	if err == nil {
		record(kind, sent)
	}
	return err
}

func record(kind string, sent time.Time) {
	tookMs := float64(time.Since(sent).Microseconds()) / 1000
	latenciesLock.Lock()
	defer latenciesLock.Unlock()
	latenciesMs[kind] = append(latenciesMs[kind], tookMs)
}

// takeLatencies returns the quantiles of each kind of request since the previous call.
func takeLatencies() map[string]map[string]float64 {
	latenciesLock.Lock()
	defer latenciesLock.Unlock()
	kinds := map[string]map[string]float64{}
	for kind, tookMs := range latenciesMs {
		sort.Float64s(tookMs)
		at := func(share float64) float64 { return tookMs[int(share*float64(len(tookMs)-1)+0.5)] }
		kinds[kind] = map[string]float64{"p50Ms": at(0.5), "p99Ms": at(0.99), "p999Ms": at(0.999), "maxMs": at(1)}
	}
	latenciesMs = map[string][]float64{}
	return kinds
}
