// etcd-load puts an etcd cluster under load with its official client, and prints JSON: a line for the
// warm-up, and one for the rest.
// Writes go to the leader and reads to all members in turn, as with etcd's own benchmark. Kubernetes
// sends its writes to all members too.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/pkg/logutil"
	"go.uber.org/zap"
)

var (
	endpoints   = flag.String("endpoints", "", "host:port,host:port")
	operation   = flag.String("operation", "put", "see operations.go")
	connections = flag.Int("connections", 1, "")
	clients     = flag.Int("clients", 1, "requests that are under way at a time")
	warmUp      = flag.Int64("warm-up", 100, "requests before those that count")
	warmUpMax   = flag.Duration("warm-up-max", time.Minute, "")
	total       = flag.Int64("total", 1000, "requests")
	rate        = flag.Int64("rate", 0, "requests that are due each second; 0: one after each answer")
	valueBytes  = flag.Int("value-bytes", 256, "")
	watchers    = flag.Int("watchers", 200, "")
	watchedRate = flag.Float64("watched-rate", 20, "watched puts per second of the mixed workload")
	listedKeys  = flag.Int64("listed-keys", 500, "")
	storedKeys  = flag.Int64("stored-keys", 20000, "")
)

func main() {
	flag.Parse()
	members := strings.Split(*endpoints, ",")
	if *operation == "retriedPut" {
		members = []string{followerOf(members)}
		// The client would warn of each attempt that times out.
		logutil.DefaultZapLoggerConfig.Level.SetLevel(zap.ErrorLevel)
	} else if *operation != "get" && *operation != "getStale" && *operation != "list" && *operation != "create" {
		members = []string{leaderOf(members)}
	}
	pool := make([]*clientv3.Client, *connections)
	for at := range pool {
		pool[at] = connect(members[at%len(members)])
	}
	users := prepare(pool)
	load(users, 1, *warmUp, *warmUpMax)
	load(users, 1+*warmUp, *total, time.Hour)
}

func load(users []user, first, total int64, limit time.Duration) {
	tookMs := make([]float64, total)
	var next, failed int64
	var running sync.WaitGroup
	before, began := processorUs(), time.Now()
	for _, one := range users {
		running.Add(1)
		go func(by user) {
			defer running.Done()
			for number := atomic.AddInt64(&next, 1) - 1; number < total; number = atomic.AddInt64(&next, 1) - 1 {
				at := time.Now()
				if at.Sub(began) > limit {
					return
				}
				if *rate > 0 {
					at = began.Add(time.Duration(number) * time.Second / time.Duration(*rate))
					time.Sleep(time.Until(at))
				}
				if request(by, first+number) != nil {
					atomic.AddInt64(&failed, 1)
				}
				tookMs[number] = float64(time.Since(at).Microseconds()) / 1000
			}
		}(one)
	}
	running.Wait()
	settle()
	seconds := time.Since(began).Seconds()
	spent := processorUs() - before
	sort.Float64s(tookMs)
	share := func(part float64) float64 { return tookMs[int(part*float64(total-1))] }
	figures := map[string]interface{}{
		"perSecond": float64(total-failed) / seconds, "failed": failed, "clientUs": float64(spent) / float64(total),
		"p50Ms": share(0.5), "p99Ms": share(0.99), "maxMs": share(1),
	}
	if *operation == "mixed" {
		figures["mixed"] = takeLatencies()
	}
	must(json.NewEncoder(os.Stdout).Encode(figures))
}

func connect(endpoint string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, DialTimeout: 5 * time.Second})
	must(err)
	return client
}

func leaderOf(members []string) string {
	for _, endpoint := range members {
		client := connect(endpoint)
		status, err := client.Status(context.Background(), endpoint)
		must(err)
		must(client.Close())
		if status.Leader == status.Header.MemberId {
			return endpoint
		}
	}
	must(fmt.Errorf("none of %v leads", members))
	return ""
}

func followerOf(members []string) string {
	if leaderOf(members) == members[0] {
		return members[1]
	}
	return members[0]
}

func processorUs() int64 {
	var usage syscall.Rusage
	must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return usage.Utime.Nano()/1000 + usage.Stime.Nano()/1000
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "etcd-load:", err)
		os.Exit(1)
	}
}
