/** The addresses (`host:port`) that this node has been given for a peer. */
export interface PeerAddresses {
  /** From the cluster's configuration. */
  readonly configured: string | null;
  /** From this node's startup options. */
  readonly startup: string | null;
}

/**
 * The candidate addresses of one peer. They come from the cluster's configuration, from what the
 * peer advertises when it connects, and from this node's startup options. Any address may be wrong:
 * the configuration may have a typo, a machine may have moved, or a container may know only its
 * internal network. So all addresses are tried, starting with the most recently learned or
 * verified. A wrong address then costs time, but does not make the peer unreachable.
 */
export class AddressCandidates {
  #givenAddresses: PeerAddresses;
  #advertised: string | null = null;
  /** Where the peer last completed a handshake. */
  #lastReachedAddress: string | null = null;
  /** The most recently learned or verified address. */
  #addressToTryFirst: string | null;
  /**
   * Addresses that have failed in the current round, which is one pass through all candidates.
   * Learning or verifying an address starts a new round.
   */
  readonly #failedThisRound = new Set<string>();

  constructor(givenAddresses: PeerAddresses) {
    this.#givenAddresses = givenAddresses;
    this.#addressToTryFirst = givenAddresses.configured;
  }

  /**
   * The address at which the peer is expected: the configured one, or else the advertised one, or
   * else the one from the startup options. Null if none is known. It need not be the address that
   * is dialed first.
   */
  get preferred(): string | null {
    return this.#givenAddresses.configured ?? this.#advertised ?? this.#givenAddresses.startup;
  }

  /** The address to dial next; null if none is known. */
  get next(): string | null {
    const addresses = this.#addressesByPriority();
    return addresses.find((address) => !this.#failedThisRound.has(address)) ?? addresses[0] ?? null;
  }

  /**
   * Whether the peer is believed to listen at `address`. That is true of the address where the peer
   * was last reached, or of {@link preferred} if it was never reached. A refused connection there
   * means that the peer's process has exited. Any other candidate may simply be a wrong address.
   */
  isBelievedToListenAt(address: string): boolean {
    return address === (this.#lastReachedAddress ?? this.preferred);
  }

  /** Returns whether the address in the configuration has changed. */
  updateGivenAddresses(givenAddresses: PeerAddresses): boolean {
    const isNew = givenAddresses.configured !== this.#givenAddresses.configured;
    this.#givenAddresses = givenAddresses;
    if (isNew) this.#tryFirst(givenAddresses.configured);
    return isNew;
  }

  /** Records the address that the peer advertises. Returns whether it is a new candidate. */
  markAdvertised(address: string): boolean {
    if (address === this.#advertised) return false;
    const isNew = !this.#addressesByPriority().includes(address);
    this.#advertised = address;
    this.#tryFirst(address);
    return isNew;
  }

  /** Records a successful handshake at `address`. */
  markReached(address: string): void {
    this.#lastReachedAddress = address;
    this.#tryFirst(address);
  }

  /**
   * Records a failed dial. Returns whether every address has now failed, which starts a new round.
   */
  markFailed(address: string): boolean {
    this.#failedThisRound.add(address);
    if (this.#addressesByPriority().some((candidate) => !this.#failedThisRound.has(candidate))) {
      return false;
    }
    this.#failedThisRound.clear();
    return true;
  }

  #tryFirst(address: string | null): void {
    this.#addressToTryFirst = address;
    this.#failedThisRound.clear();
  }

  #addressesByPriority(): string[] {
    const { configured, startup } = this.#givenAddresses;
    const addresses = [
      this.#addressToTryFirst,
      this.#lastReachedAddress,
      configured,
      this.#advertised,
      startup,
    ];
    return [...new Set(addresses.filter((address) => address !== null))];
  }
}
