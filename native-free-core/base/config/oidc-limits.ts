/**
 * The limits of signing in through an OpenID provider. They count for main and the Kafka worker apart.
 * Runs on: every thread. Touches: constants only.
 */
export const oidcLimits = {
  issuers: 16,
  /** Entra ID's 200 group ids make about 12,500. A token must fit into a frame before the login, which has 16 KiB. */
  tokenCharacters: 15_000,
  /** Of a name or a group, with its prefix. */
  nameCharacters: 255,
  /** In each of the claims that `groupsClaim` names. */
  groups: 200,
  groupsClaims: 4,
  tokenLifeMs: 366 * 86_400_000,
  /** How far the provider's clock may be ahead. */
  clockSlackMs: 60_000,
  /** Signatures are checked on Node's four pool threads, which also serve files and names. */
  checksAtOnce: 2,
  /** Each request counts, even if several have the same token. */
  waitingTokens: 2048,
  waitingTokensPerAddress: 512,
  /** Accepted tokens, and as many refused ones. */
  rememberedTokens: 4096,
  rememberedCharacters: 32 << 20,
  refusalLifeMs: 2000,
  documentBytes: 256 * 1024,
  fetchTimeoutMs: 4000,
  refreshIntervalMs: 60_000,
  /** Anyone can send a token with an unknown key. */
  unknownKeyIntervalMs: 30_000,
  /** Between two fetches that expired tokens cause. */
  probeIntervalMs: 1000,
  outageIntervalMs: 5000,
  /** How long keys that can't be fetched again stay in use, on top of `outageGraceMs`. */
  keyLifeMs: 86_400_000,
  /** The time that clients have after an outage to get a new token. */
  recoveryMs: 60_000,
} as const
