/**
 * The protocol version that this release speaks. It is separate from the message table, so that clients need not bundle
 * the table.
 * Runs on: every thread, and browsers. Touches: nothing.
 */
export const protocolVersion = 9

/** From this version on, a broker may push DataSocket. */
export const dataSocketProtocolVersion = 9

/** From this version on, a broker knows SendBack. */
export const sendBackProtocolVersion = 8

/** From this version on, a broker knows CountRecords and PreviewTopicConfig, and says whether its counts are exact. */
export const countProtocolVersion = 7

/** From this version on, a request to subscribe may go on with a ReaderState. */
export const readerStateProtocolVersion = 7

/** From this version on, a broker knows KeepDeadLetters. */
export const keptLettersProtocolVersion = 7

/** From this version on, an error and a Failure go on with an ErrorDetail. */
export const reasonProtocolVersion = 5

/** From this version on, the error of a Produce goes on with a ProduceRefusal. */
export const refusalProtocolVersion = 4

/** From this version on, a broker in a cluster pushes Leaders, and sends the errors that only clusters have. */
export const clusterProtocolVersion = 3
