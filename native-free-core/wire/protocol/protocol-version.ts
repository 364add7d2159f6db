/**
 * The version of the protocol that this release speaks. Apart from the message table, which clients need not carry.
 * Runs on: every thread, and browsers. Touches: nothing.
 */
export const protocolVersion = 3

/** From this version on, a broker in a cluster pushes Leaders, and sends the errors that only clusters have. */
export const clusterProtocolVersion = 3
