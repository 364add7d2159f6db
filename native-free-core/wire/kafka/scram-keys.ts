/**
 * How the tokens file stores the keys for SCRAM (RFC 5802).
 * Runs on: the command line, Kafka worker. Touches: constants only.
 *
 * All tokens have the same salt. A token is 32 random bytes, so no table of guesses could help an attacker. In return,
 * one name can have an old and a new token at the same time, and the salt doesn't reveal which names exist.
 */
export const scramSalt = 'StreamBus tokens'
/** The least that clients accept. */
export const scramIterations = 4096

/** For each mechanism, `scramKeys` holds the stored key and then the server key, from `position` on. */
export const scramMechanisms = [
  { name: 'SCRAM-SHA-256', hash: 'sha256', keyBytes: 32, position: 0 },
  { name: 'SCRAM-SHA-512', hash: 'sha512', keyBytes: 64, position: 64 },
] as const

export type ScramMechanism = (typeof scramMechanisms)[number]
