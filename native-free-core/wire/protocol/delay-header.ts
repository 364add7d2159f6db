/**
 * The header of a delayed record. It has its own file, so that pages need not load the code that reads records.
 * Runs on: every thread, and browsers. Touches: nothing.
 */
export const delayHeader = 'streambus-delay'
