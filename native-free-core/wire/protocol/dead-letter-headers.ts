/**
 * The headers of a dead letter, which clients and the broker write in the same way.
 * Runs on: every thread, and browsers. Touches: nothing.
 */

/** The name prefix of the headers that a dead letter has in addition to the record's own. */
export const deadLetterPrefix = 'dead-letter-'
/** The prefix of Kafka's headers, which the letters of queues have too. */
export const kafkaLetterPrefix = '__dlq.errors.'
