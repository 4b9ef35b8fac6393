package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

// One request of each workload. quorate-operations.ts makes the same requests to Quorate.

const prefix = "bench/"

var (
	ctx     = context.Background()
	readKey = keyOf(0)
	value   string
	// Bytes of values that the watchers have yet to see.
	unseenBytes int64
)

// A user has one request under way at a time.
type user struct {
	client *clientv3.Client
	mutex  *concurrency.Mutex
}

func keyOf(number int64) string {
	return fmt.Sprintf("%s%010d", prefix, number)
}

// prepare opens the connections and the watches, and writes the keys that the workload reads.
func prepare(pool []*clientv3.Client) []user {
	value = strings.Repeat("v", *valueBytes)
	for _, client := range pool {
		_, err := client.Put(ctx, readKey, value)
		must(err)
	}
	if *operation == "mixed" {
		prepareMixed(pool[0], strings.Split(*endpoints, ","))
	}
	if *operation == "list" {
		fill(pool[0])
	}
	for at := 0; *operation == "watch" && at < *watchers; at++ {
		watch(pool[at%len(pool)])
	}
	if *operation == "create" {
		// The API server's cache has one watch for each kind of object.
		watch(pool[0], clientv3.WithPrevKV(), clientv3.WithProgressNotify())
	}
	users := make([]user, *clients)
	for at := range users {
		users[at].client = pool[at%len(pool)]
		if *operation == "lock" {
			session, err := concurrency.NewSession(users[at].client)
			must(err)
			users[at].mutex = concurrency.NewMutex(session, "lock")
		}
	}
	return users
}

func request(by user, number int64) (err error) {
	switch *operation {
	case "put":
		_, err = by.client.Put(ctx, keyOf(number), value)
	case "overwrite":
		_, err = by.client.Put(ctx, keyOf(number%*storedKeys), value)
	case "firstPut":
		client := connect(by.client.Endpoints()[0])
		_, err = client.Put(ctx, keyOf(number), value)
		go client.Close()
	case "retriedPut":
		err = putWithRetries(by.client, keyOf(number))
	case "get":
		_, err = by.client.Get(ctx, readKey)
	case "getStale":
		_, err = by.client.Get(ctx, readKey, clientv3.WithSerializable())
	case "watch":
		if _, err = by.client.Put(ctx, keyOf(number), value); err == nil {
			atomic.AddInt64(&unseenBytes, int64(*watchers*len(value)))
		}
	case "lock":
		if err = by.mutex.Lock(ctx); err == nil {
			err = by.mutex.Unlock(ctx)
		}
	case "txn", "keyCommand":
		err = putIfAbsent(by.client, keyOf(number))
	case "counter":
		err = increment(by.client, "counter")
	case "create":
		if err = create(by.client, keyOf(number)); err == nil {
			atomic.AddInt64(&unseenBytes, int64(len(value)))
		}
	case "list":
		err = list(by.client)
	case "mixed":
		err = requestMixed(by.client, number)
	case "idle":
		time.Sleep(time.Second)
	default:
		must(fmt.Errorf("unknown operation %q", *operation))
	}
	return err
}

// settle waits until every watcher has seen every put.
func settle() {
	for atomic.LoadInt64(&unseenBytes) > 0 {
		time.Sleep(time.Millisecond)
	}
}

func fill(client *clientv3.Client) {
	for first := int64(0); first < *storedKeys; first += 250 {
		var puts sync.WaitGroup
		for number := first; number < first+250; number++ {
			puts.Add(1)
			go func(key string) {
				defer puts.Done()
				_, err := client.Put(ctx, key, value)
				must(err)
			}(keyOf(number))
		}
		puts.Wait()
	}
}

func watch(client *clientv3.Client, options ...clientv3.OpOption) {
	changes := client.Watch(ctx, prefix, append(options, clientv3.WithPrefix(), clientv3.WithCreatedNotify())...)
	<-changes
	go func() {
		for change := range changes {
			must(change.Err())
			for _, event := range change.Events {
				atomic.AddInt64(&unseenBytes, -int64(len(event.Kv.Value)))
			}
		}
	}()
}

// putWithRetries tries again every 100 ms, because a put that a follower has forwarded to a lost
// leader is not answered. Quorate's client retries by itself.
func putWithRetries(client *clientv3.Client, key string) error {
	for began := time.Now(); ; {
		attempt, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		_, err := client.Put(attempt, key, value)
		cancel()
		if err == nil || time.Since(began) > 30*time.Second {
			return err
		}
	}
}

func putIfAbsent(client *clientv3.Client, key string) error {
	reply, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", 0)).
		Then(clientv3.OpPut(key, value)).Else(clientv3.OpGet(key)).Commit()
	if err == nil && !reply.Succeeded {
		return errors.New("the key exists")
	}
	return err
}

// increment loops on compare-and-put. A failed attempt reads the key, so each costs one request.
func increment(client *clientv3.Client, key string) error {
	found, err := client.Get(ctx, key)
	if err != nil {
		return err
	}
	for kvs := found.Kvs; ; {
		count, revision := 0, int64(0)
		if len(kvs) > 0 {
			revision = kvs[0].ModRevision
			if count, err = strconv.Atoi(string(kvs[0].Value)); err != nil {
				return err
			}
		}
		reply, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
			Then(clientv3.OpPut(key, strconv.Itoa(count+1))).Else(clientv3.OpGet(key)).Commit()
		if err != nil || reply.Succeeded {
			return err
		}
		kvs = reply.Responses[0].GetResponseRange().Kvs
	}
}

// create is the transaction with which Kubernetes' API server stores a new object. It has a deadline.
func create(client *clientv3.Client, key string) error {
	limited, cancel := context.WithTimeout(ctx, 34*time.Second)
	defer cancel()
	reply, err := client.Txn(limited).If(clientv3.Compare(clientv3.ModRevision(key), "=", 0)).
		Then(clientv3.OpPut(key, value)).Commit()
	if err == nil && !reply.Succeeded {
		return errors.New("the key exists")
	}
	return err
}

func list(client *clientv3.Client) error {
	reply, err := client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithLimit(*listedKeys))
	if err != nil {
		return err
	}
	bytes := 0
	for _, kv := range reply.Kvs {
		bytes += len(kv.Key) + len(kv.Value)
	}
	if bytes != int(*listedKeys)*(len(readKey)+len(value)) || reply.Count != *storedKeys {
		return errors.New("the list is incomplete")
	}
	return nil
}
