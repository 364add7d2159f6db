/**
 * The headers of a dead letter, which clients and the broker write in the same way.
 * Runs on: every thread, and browsers. Touches: nothing.
 */

/** The name prefix of the headers that a dead letter has in addition to the record's own. */
export const deadLetterPrefix = 'dead-letter-'
/** Marks the letter of a queue's job. Sending it back opens the job again at its original offset. */
export const queueLetterHeader = '__dlq.errors.group'
