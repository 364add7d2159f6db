/**
 * Tracks the members whose assignment has changed since they last received it.
 * Runs on: shard workers. Touches: their `hasAssignmentChange`.
 */
import type { MachineEvent } from '../common/machine.js'
import type { Member } from './member.js'

export type Listener = Pick<Member, 'id' | 'owner' | 'hasAssignmentChange'>

export class AssignmentNotifier {
  private waiting: { readonly group: string; readonly member: Listener }[] = []

  markChanged(group: string, member: Listener): void {
    if (member.hasAssignmentChange) return
    member.hasAssignmentChange = true
    this.waiting.push({ group, member })
  }

  take(): MachineEvent[] {
    const { waiting } = this
    this.waiting = []
    return (
      waiting
        // Skip members that have asked for their assignment in the meantime.
        .filter(({ member }) => member.hasAssignmentChange && member.owner !== 0)
        .map(({ group, member }) => ({ owner: member.owner, group, memberId: member.id }))
    )
  }
}
