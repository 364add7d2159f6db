/**
 * Members whose assignment has changed since they last heard of it.
 * Runs on: shard workers. Touches: their `hasNews`.
 */
import type { MachineEvent } from '../common/machine.js'
import type { Member } from './member.js'

export type Listener = Pick<Member, 'id' | 'owner' | 'hasNews'>

export class News {
  private waiting: { readonly group: string; readonly member: Listener }[] = []

  tell(group: string, member: Listener): void {
    if (member.hasNews) return
    member.hasNews = true
    this.waiting.push({ group, member })
  }

  take(): MachineEvent[] {
    const { waiting } = this
    this.waiting = []
    return (
      waiting
        // Whoever asked meanwhile knows.
        .filter(({ member }) => member.hasNews && member.owner !== 0)
        .map(({ group, member }) => ({ owner: member.owner, group, memberId: member.id }))
    )
  }
}
