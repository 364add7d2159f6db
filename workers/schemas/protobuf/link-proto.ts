/**
 * Gives a descriptor's types their full names, and checks its names and numbers.
 * Runs on: the schemas worker. Touches: the descriptor. Source: the Protobuf language specification.
 */
import {
  type DescriptorProto,
  type FieldDescriptorProto,
  FieldDescriptorProto_Type as Type,
  type FileDescriptorProto,
} from '@bufbuild/protobuf/wkt'
import { requireDistinct } from '#core/wire/schemas/avro-schema.js'
import { SchemaProblem, shownValue } from '#core/wire/schemas/schema-problem.js'
import { jsonNameOf } from './parse-proto.js'

/** By full name, with a leading dot. */
type Symbols = Map<string, Type.MESSAGE | Type.ENUM | 'package'>
type Scope = readonly [name: string, FileDescriptorProto | DescriptorProto]

/** `imports` are the files whose names it may use. */
export function linkProto(file: FileDescriptorProto, imports: readonly FileDescriptorProto[]): void {
  const symbols: Symbols = new Map()
  for (const one of [...imports, file]) declare(one, symbols)
  if (file.package !== '') file.package.split('.').forEach(checkName)
  for (const [scope, holder] of scopesOf(file)) {
    try {
      checkScope(holder, file)
      for (const field of [...holder.extension, ...('field' in holder ? holder.field : [])])
        linkField(field, scope, symbols)
    } catch (error) {
      throw scope === '' ? error : SchemaProblem.within(error, scope.slice(1))
    }
  }
  for (const method of file.service.flatMap((service) => service.method)) {
    checkName(method.name)
    method.inputType = resolve(method.inputType, packageOf(file), symbols)
    method.outputType = resolve(method.outputType, packageOf(file), symbols)
  }
}

export function packageOf(file: FileDescriptorProto): string {
  return file.package === '' ? '' : `.${file.package}`
}

export function messagesIn(holder: FileDescriptorProto | DescriptorProto): DescriptorProto[] {
  return 'field' in holder ? holder.nestedType : holder.messageType
}

function scopesOf(file: FileDescriptorProto): Scope[] {
  const scopes: Scope[] = [[packageOf(file), file]]
  for (const [scope, holder] of scopes) {
    if (scope.length > 1000) throw new SchemaProblem('a full name has more than 1000 characters')
    for (const message of messagesIn(holder)) scopes.push([`${scope}.${message.name}`, message])
  }
  return scopes
}

function declare(file: FileDescriptorProto, symbols: Symbols): void {
  for (const [scope, holder] of scopesOf(file)) {
    for (const one of [...messagesIn(holder), ...holder.enumType]) {
      const name = `${scope}.${one.name}`
      if (symbols.has(name)) throw new SchemaProblem(`${name.slice(1)} is defined twice`)
      symbols.set(name, 'field' in one ? Type.MESSAGE : Type.ENUM)
    }
  }
  for (let name = packageOf(file); name !== ''; name = outerOf(name)) symbols.set(name, 'package')
}

function outerOf(scope: string): string {
  return scope.slice(0, scope.lastIndexOf('.'))
}

/** The innermost scope that has the name's first part decides. */
function resolve(name: string, from: string, symbols: Symbols): string {
  const [first] = name.split('.')
  const has = (scope: string): boolean => {
    const kind = symbols.get(`${scope}.${first}`)
    return kind !== undefined && (kind !== 'package' || first !== name)
  }
  let scope = from
  while (scope !== '' && !has(scope)) scope = outerOf(scope)
  const fullName = first === '' ? name : `${scope}.${name}`
  if ((symbols.get(fullName) ?? 'package') !== 'package') return fullName
  throw new SchemaProblem(`the type ${shownValue(name)} is unknown; define it, or import its file`)
}

function linkField(field: FieldDescriptorProto, scope: string, symbols: Symbols): void {
  const { name, number } = field
  if (number < 1 || number >= 2 ** 29 || (number >= 19_000 && number < 20_000))
    throw new SchemaProblem(`${name} has the number ${number}; use 1 to 18999, or 20000 to ${2 ** 29 - 1}`)
  field.jsonName ||= jsonNameOf(name)
  if (field.extendee !== '') field.extendee = resolve(field.extendee, scope, symbols)
  if (field.typeName === '') return
  field.typeName = resolve(field.typeName, scope, symbols)
  if (field.type !== Type.GROUP) field.type = symbols.get(field.typeName) === Type.ENUM ? Type.ENUM : Type.MESSAGE
}

function checkScope(holder: FileDescriptorProto | DescriptorProto, { syntax }: FileDescriptorProto): void {
  const own = 'field' in holder ? [...holder.field, ...holder.oneofDecl] : holder.service
  const enums = holder.enumType.flatMap((one) => [one, ...one.value])
  const names = [...own, ...enums, ...holder.extension, ...messagesIn(holder)].map(({ name }) => name)
  names.forEach(checkName)
  requireDistinct('name', names)
  const wrong = holder.enumType.find(
    ({ value: [first] }) => first === undefined || (syntax === 'proto3' && first.number !== 0),
  )
  if (wrong !== undefined) throw new SchemaProblem(`the enum ${wrong.name} must begin with a value whose number is 0`)
  if (!('field' in holder)) return
  requireDistinct(
    'number',
    holder.field.map(({ number }) => number),
  )
  for (const { name, number } of holder.field) {
    if (
      holder.reservedName.includes(name) ||
      holder.reservedRange.some(({ start, end }) => start <= number && number < end)
    )
      throw new SchemaProblem(`${name} = ${number} is reserved`)
  }
}

function checkName(name: string): void {
  if (!/^[A-Za-z_]\w*$/.test(name) || name === '__proto__')
    throw new SchemaProblem(`${shownValue(name)} isn't a valid name`)
}
