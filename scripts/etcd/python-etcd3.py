"""Usage: python-etcd3.py PORT COMMAND...

Uses the etcd API at this local port while the command kills the leader. Prints a line for each check.
"""
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import etcd3

TTL = 10
ours, rival = (etcd3.client("127.0.0.1", int(sys.argv[1]), timeout=60) for _ in range(2))
killed = threading.Event()


def until(what, check):
    deadline = time.monotonic() + 120
    while not check():
        assert time.monotonic() < deadline, f"waited in vain until {what}"
        time.sleep(0.2)


def count(client):
    """Adds 1 to the counter with a compare-and-swap until the leader is dead. Returns the successes."""
    successes, left = 0, 20
    while left > 0:
        value, _ = client.get("counter")
        succeeded, _ = client.transaction(
            compare=[client.transactions.value("counter") == value],
            success=[client.transactions.put("counter", str(int(value) + 1))],
            failure=[],
        )
        successes += succeeded
        left -= killed.is_set()
    return successes


# The library has no elections, so these two follow etcd's recipe: the oldest key leads.
def campaign(client, name):
    lease = client.lease(TTL)
    client.put(f"election/{lease.id:x}", name, lease)
    return lease


def leader():
    return next(rival.get_prefix("election/", sort_order="ascend", sort_target="create"))[0]


lease = ours.lease(TTL)
ours.put("alive", "yes", lease)
lock = ours.lock("lock", ttl=TTL)
assert lock.acquire()
elected, waiting = campaign(ours, "ours"), campaign(rival, "rival")
ours.put("counter", "0")
seen = []
rival.add_watch_callback("counter", lambda reply: seen.extend(int(e.value) for e in reply.events))


def renew():
    for one in (lease, lock, elected, waiting):
        assert one.refresh()[0].TTL == TTL


with ThreadPoolExecutor() as pool:
    counters = [pool.submit(count, client) for client in (ours, rival)]
    try:
        with subprocess.Popen(sys.argv[2:], stdout=sys.stderr) as kill:
            until("the leader is dead", lambda: renew() or kill.poll() is not None)
    finally:
        killed.set()
    assert kill.returncode == 0
    total = sum(counter.result() for counter in counters)
assert int(ours.get("counter")[0]) == total
print(f"transactions: two clients count to {total} while the leader is killed, without an error")

until("the watch has seen the last value", lambda: renew() or seen[-1:] == [total])
assert seen == list(range(1, total + 1))
print("a watch sees each value once, in order")

rival.put("abandoned", "yes", rival.lease(TTL + 2))
until("a lease that nobody renews ends", lambda: renew() or ours.get("abandoned")[0] is None)
assert rival.get("alive")[0] == b"yes" and lease.keys == [b"alive"]
lease.revoke()
assert rival.get("alive")[0] is None
print("a lease lives on for more than its TTL, and one that nobody renews ends")

assert lock.is_acquired() and not rival.lock("lock").acquire(timeout=0)
assert lock.release() and rival.lock("lock").acquire()
print("a lock stays with its holder until that releases it")

assert leader() == b"ours"
elected.revoke()
assert leader() == b"rival"
print("an elected leader stays until it resigns")
