/**
 * The files that serializers import without a reference: google/protobuf, google/type and confluent.
 * Runs on: the schemas worker. Touches: nothing.
 */
import { clone, type DescFile } from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'
import { parseProto } from './parse-proto.js'

/** Each list is a type and the names of its fields. The fields are numbered from 1. */
function message(name: string, lists: string, rest = ''): string {
  const fields = lists.split('; ').flatMap((list) => {
    const [type, names = ''] = list.split(': ')
    return names.split(' ').map((field) => `${type} ${field}`)
  })
  return `message ${name} { ${fields.map((field, index) => `${field} = ${index + 1};`).join(' ')} ${rest} }`
}

function enumOf(name: string, values: string): string {
  return `enum ${name} { ${values
    .split(' ')
    .map((value, index) => `${value} = ${index};`)
    .join(' ')} }`
}

const using = (name: string): string => `import "google/protobuf/${name}.proto";`
const metaOptions = { File: 'file', Message: 'message', Field: 'field', Enum: 'enum', EnumValue: 'enum_value' }

const texts: Readonly<Record<string, string>> = {
  'google/type/calendar_period': enumOf(
    'CalendarPeriod',
    'CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR',
  ),
  'google/type/color': using('wrappers') + message('Color', 'float: red green blue; protobuf.FloatValue: alpha'),
  'google/type/date': message('Date', 'int32: year month day'),
  'google/type/datetime':
    using('duration') +
    message(
      'DateTime',
      'int32: year month day hours minutes seconds nanos',
      'oneof time_offset { protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; }',
    ) +
    message('TimeZone', 'string: id version'),
  'google/type/dayofweek': enumOf(
    'DayOfWeek',
    'DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY',
  ),
  'google/type/decimal': message('Decimal', 'string: value'),
  'google/type/expr': message('Expr', 'string: expression title description location'),
  'google/type/fraction': message('Fraction', 'int64: numerator denominator'),
  'google/type/interval': using('timestamp') + message('Interval', 'protobuf.Timestamp: start_time end_time'),
  'google/type/latlng': message('LatLng', 'double: latitude longitude'),
  'google/type/localized_text': message('LocalizedText', 'string: text language_code'),
  'google/type/money': message('Money', 'string: currency_code; int64: units; int32: nanos'),
  'google/type/month': enumOf(
    'Month',
    'MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER',
  ),
  'google/type/phone_number': `message PhoneNumber { ${message('ShortCode', 'string: region_code number')}
    oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3; }`,
  'google/type/postal_address': message(
    'PostalAddress',
    'int32: revision; string: region_code language_code postal_code sorting_code administrative_area locality ' +
      'sublocality; repeated string: address_lines recipients; string: organization',
  ),
  'google/type/quaternion': message('Quaternion', 'double: x y z w'),
  'google/type/timeofday': message('TimeOfDay', 'int32: hours minutes seconds nanos'),
  'confluent/meta': [
    using('descriptor'),
    message('Meta', 'string: doc; map<string, string>: params; repeated string: tags; repeated Rule: rules'),
    message('Rule', 'string: name doc expr sql'),
    ...Object.entries(metaOptions).map(
      ([type, name]) => `extend google.protobuf.${type}Options { Meta ${name}_meta = 1088; }`,
    ),
  ].join(' '),
  'confluent/type/decimal': message('Decimal', 'bytes: value; uint32: precision; int32: scale'),
  'confluent/type/variant': message('Variant', 'bytes: metadata value'),
  'confluent/types/decimal': 'import public "confluent/type/decimal.proto";',
}

const wellKnown = Object.values<unknown>(wkt).filter((one): one is DescFile => Object(one).kind === 'file')

/** Returns a new descriptor, which may still have to be linked. */
export function builtInFile(path: string): wkt.FileDescriptorProto | undefined {
  const known = wellKnown.find(({ proto }) => proto.name === path)
  if (known !== undefined) return clone(wkt.FileDescriptorProtoSchema, known.proto)
  const name = Object.keys(texts).find((one) => `${one}.proto` === path)
  if (name === undefined) return undefined
  return parseProto(`syntax = "proto3"; package ${name.split('/').slice(0, -1).join('.')}; ${texts[name]}`).file
}
