/**
 * Shortens a member id to just enough to distinguish it from the other members of its group.
 * Runs on: main, browsers. Touches: nothing.
 */

/** The ids of Kafka's classic members begin with the client's name, and end with a UUID. */
export function memberTag(memberId: string): string {
  return (/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.exec(memberId)?.[0] ?? memberId).slice(0, 4)
}
