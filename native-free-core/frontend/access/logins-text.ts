/**
 * Says in a few words how a user can log in.
 * Runs on: the command line, browsers. Touches: nothing.
 */
import type { UserView } from './row-documents.js'

export function loginsText(user: UserView, nowMs: number): string {
  const expired = user.tokens.filter(({ expiresAtMs }) => expiresAtMs !== undefined && expiresAtMs <= nowMs).length
  const counted = (count: number, what: string) => count > 0 && `${count} ${what}${count === 1 ? '' : 's'}`
  const parts = [
    counted(user.tokens.length - expired, 'token'),
    counted(expired, 'expired token'),
    user.passwords.length > 0 && 'password',
    user.certificateNames.length > 0 && 'certificate',
    otherSourceOf(user),
  ]
  return parts.filter((part) => part !== false).join(', ')
}

/** Returns a warning if the name can log in after its user is deleted. */
export function deletionWarning(user: UserView): string | undefined {
  const source = otherSourceOf(user)
  return source ? `Its ${source} will ${user.disabled ? 'let it in again' : 'still let it in'}.` : undefined
}

function otherSourceOf({ isInTokensFile, name }: UserView): string | false {
  return isInTokensFile ? 'tokens file' : name.includes(':') && 'OpenID provider'
}
