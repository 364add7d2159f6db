/**
 * The OpenAPI document, judged by a validator that knows the specification.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { openApiOf } from '#core/frontend/http/openapi.js'
import { RouteFinder } from '#core/frontend/http/route-finder.js'
import { routeTable } from '#core/frontend/http/route-table.js'

const validatorPackage = '@seriousme/openapi-schema-validator'

describe('the table of routes', () => {
  it('makes a valid OpenAPI 3.1 document', async () => {
    const { Validator } = await import(validatorPackage)
    const validator = new Validator()
    const text = JSON.stringify(openApiOf(routeTable))
    expect(await validator.validate(JSON.parse(text))).to.deep.equal({ valid: true })
    expect(await validator.validate(JSON.parse(text.replace('"in":"query"', '"in":"x"')))).to.include({ valid: false })
  })

  it('has no name twice, and no route that another hides', () => {
    expect(new Set(routeTable.map(({ name }) => name)).size).to.equal(routeTable.length)
    const finder = new RouteFinder(routeTable)
    for (const route of routeTable) expect(finder.find(route.path)?.byMethod.get(route.method)).to.equal(route)
  })
})
