/**
 * Answers whether a user, given by name, may do something.
 * Runs on: main. Touches: nothing.
 */
import { explain } from '../auth/explain.js'
import { Principal, type PrincipalFacts } from '../auth/principal.js'
import { credentialsOf, principalOfUser } from '../auth/user-index.js'
import { invalid } from '../validation/problem.js'
import { rightsOf } from '../oidc/identity-claims.js'
import { issuerSettingsOf } from '../oidc/issuer-settings.js'
import type { OperationContext } from '../front-end-services.js'
import type { RightAnswer, RightQuestion } from './row-documents.js'

/** Returns several answers if the user's credentials differ in their roles. */
export function explainRight(context: OperationContext, question: RightQuestion): RightAnswer[] {
  const { authenticator, cluster, config } = context
  const user = question.user.replace(/^User:/, '')
  if (user.startsWith('Group:')) throw invalid('a group makes no requests. Name a user, and give its groups.')
  const { memberOf, operation, resource, name = '' } = question
  if (name === '' && resource !== 'cluster') throw invalid(`the name of the ${resource} is missing. Add it.`)
  if (authenticator.isDisabled(user)) return [{ source: 'metadata', isAllowed: false, reason: 'the user is disabled' }]
  const { rows } = cluster.image()
  const answerFor = (source: RightAnswer['source'], { roles, topics, groups }: PrincipalFacts): RightAnswer => {
    const principal = new Principal({ name: user, roles, topics, groups, memberOf }, '').withAcls(rows)
    const { isAllowed, reason, acl } = explain(principal, operation, resource, name)
    return { source, isAllowed, reason, acl }
  }
  const answers = authenticator.fileEntriesOf(user).map((entry) => answerFor('tokens file', entry))
  const row = authenticator.isFileAdmin(user) || user.includes(':') ? undefined : rows.users.get(user)
  if (row !== undefined && (answers.length === 0 || credentialsOf(row).size > 0)) {
    answers.push(answerFor('metadata', principalOfUser(row)))
  }
  for (const issuer of issuerSettingsOf(config.oidcIssuers)) {
    if (!memberOf?.length || !user.startsWith(issuer.namePrefix) || authenticator.isFileAdmin(user)) continue
    answers.push(answerFor('provider', { name: user, ...rightsOf(memberOf, issuer) }))
  }
  if (answers.length === 0) answers.push(answerFor('unknown', { name: user, roles: [], topics: [] }))
  return [...new Map(answers.map((answer) => [answer.reason, answer])).values()]
}
