/**
 * Ensures that a child process exits with this one, even if this one is killed or the child is frozen.
 * Runs on: main. Touches: a shell that waits on a pipe.
 */
import { type ChildProcess, spawn } from 'node:child_process'

/**
 * The pipe closes when this process exits, and the shell then kills the child. If the child exits first, a line
 * releases the shell before the pid can be reused.
 */
export function killWithParent(child: ChildProcess): void {
  if (child.pid === undefined) return
  const guard = spawn('/bin/sh', ['-c', `read line || kill -9 ${child.pid}`], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  })
  // Without a shell, only a regular exit is covered.
  const killChild = (): void => void child.kill('SIGKILL')
  guard.on('error', () => process.on('exit', killChild))
  guard.stdin.on('error', () => undefined)
  child.once('exit', () => {
    process.off('exit', killChild)
    guard.stdin.end('\n')
  })
}
