/**
 * The exit codes of the process.
 * Runs on: main. Touches: nothing.
 */
export const ExitCode = { done: 0, failed: 1, usage: 2, interrupted: 130 } as const
