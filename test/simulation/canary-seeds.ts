/**
 * The seed that last found each canary. A search tries it first, and plays the other seeds only if that one passes.
 * Runs on: the process that simulates.
 */

/**
 * Canaries that seed 1 finds need no row. An outdated row only costs time: `--canaries` prints the seed to put here.
 */
const lastFoundBy: Readonly<Record<string, number>> = {
  // broker, with --narrow
  'durable-writes-are-not': 2,
  'superblock-is-not-synced': 3,
  'acknowledges-before-commit': 82,
  'watermark-before-commit': 115,
  'duplicate-acknowledged-early': 115,
  'sequences-are-not-kept': 6,
  'sync-errors-are-ignored': 5,
  'tail-reads-are-not-validated': 16,
  'log-start-is-not-written': 17,
  'forgotten-too-early': 12,
  'credit-is-ignored': 4,
  'lost-wake-up': 4,
  // groups
  'reply-before-agreed': 9,
  'log-start-too-early': 2,
  'hung-but-busy': 36,
  'given-up-too-early': 5,
  'fenced-members-commit': 9,
  'old-offsets-count': 19,
  'topics-unnoticed': 43,
  'sessions-go-on-while-loading': 6,
  // groups --kafka
  'no-barrier': 3,
  'kafka-commits-unfenced': 17,
  // sets
  'body-of-an-old-term': 5,
  'leader-answers-alone': 14,
  'applies-behind-the-settler': 4,
  'leads-before-its-own-entry': 2,
  'applies-twice': 2,
  'old-image-skips-records': 7,
  'snapshot-before-all-is-pulled': 2,
  'read-ahead-answers-another-request': 11,
  'snapshot-lacks-a-partition': 2,
  'closed-partition-takes-writes': 5,
  'move-ends-before-it-is-settled': 9,
  'snapshot-lacks-the-new-member': 24,
  'proposes-after-a-lost-election': 4,
  'lost-snapshot-is-not-reported': 4,
  // sets --clocks
  'late-answers-count': 4,
  'leap-is-trusted': 3,
  'restart-ends-the-hold': 3,
  'new-disk-trusts-the-leap': 6,
  // streams
  'evicted-before-agreed': 5,
  // transactions
  'decision-is-told-before-it-is-agreed': 9,
  'late-writes-are-taken': 6,
  'late-markers-are-taken': 4,
  'late-offsets-are-taken': 6,
  // cuts
  'one-peer-is-a-majority': 4,
  'own-pause-raises-an-alarm': 3,
  'cut-off-broker-blames-the-others': 4,
  'hearing-is-enough': 6,
  'metadata-keeps-dead-brokers': 3,
  'no-third-broker-is-used': 3,
  'own-address-is-given-up': 2,
  'names-are-resolved-once': 2,
  // archive
  'lost-ends-are-not-noticed': 16,
  'only-the-last-checksum-is-compared': 56,
  'uploads-are-not-read-back': 2,
  'noted-without-comparing': 9,
  'markers-are-not-drained': 12,
  'hold-is-not-confirmed': 3,
  'topics-are-whole-without-the-hold': 6,
  'groups-are-cut-last': 2,
  'forks-are-not-held': 11,
  'cut-at-the-stable-offset': 4,
  'local-start-passes-the-archive': 4,
  'failed-read-is-out-of-range': 2,
  'local-start-moves-first': 14,
  'look-up-ignores-a-trim': 3,
  'compaction-has-no-limit': 4,
  'a-part-is-rewritten': 2,
  'rewrite-spans-a-pass': 9,
  'horizon-follows-the-clock': 28,
  'named-points-are-not-marked': 17,
  'young-objects-are-swept': 4,
  'restore-does-not-hold-the-horizon': 12,
  'swept-before-publishing': 17,
  'owner-is-not-read': 5,
  'takeover-reads-before-it-claims': 257,
  'standby-jumps-over-a-rewrite': 2,
  'promotion-does-not-leap': 3,
  'staged-copies-are-cleared-early': 2,
  'open-transactions-outlast-a-switch': 14,
  'first-closed-point-is-the-last': 2,
  'successor-has-old-metadata': 2,
  'rejoin-recreates-nothing': 3,
  'rejoin-names-no-point': 3,
  'only-the-oldest-point-is-marked': 3,
  'promotion-gives-no-notice': 8,
  'takeover-makes-a-primary': 2,
  'old-release-counts': 102,
}

/** Returns `count` seeds from `first` on. The seed that last found the canary leads, if it is among them. */
export function seedsToTry(canary: string | undefined, first: number, count: number): number[] {
  const seeds = Array.from({ length: count }, (_, index) => first + index)
  const known = canary === undefined ? undefined : lastFoundBy[canary]
  return [...seeds.filter((seed) => seed === known), ...seeds.filter((seed) => seed !== known)]
}
