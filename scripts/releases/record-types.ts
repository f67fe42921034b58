/**
 * Writes down the public types of a release as a TypeScript file. The type check fails once a field is gone or holds
 * another kind of value, an argument needs another field, or an interface has become a union.
 */
import { join } from 'node:path'
import { API, type Checker, SignatureKind, SymbolFlags, type Type, TypeFlags } from 'typescript/sync'

/** Returns the fields that a program can read. Those of arrays, promises and other built-in types are left out. */
function fieldsOf(checker: Checker, type: Type | undefined): string[] {
  const present = type && checker.getNonNullableType(type)
  return (present ? checker.getPropertiesOfType(present) : [])
    .filter(({ declarations }) => !declarations.some(({ path }) => path.includes('/node_modules/')))
    .map(({ name }) => name)
    .filter((name) => /^[a-z]\w*$/i.test(name) && name !== 'length' && name !== 'brand')
}

/**
 * The fields to which a later release gave another type, which then stands. After the dot, `+` stands for newly
 * required fields, and `*` for all fields.
 */
const contradicted: Readonly<Record<string, readonly RegExp[]>> = {
  // `model`, `deadlineMs` and `late` now allow more types. A report's `accuracy`, the network options of `DaemonOptions`,
  // and `using` and `prepareUnseen` of `Pipeline` may be missing. `SwarmSettings` has more fields.
  '8ddb182': [
    /(?:DaemonOptions|runDaemon, 0>)\.(?:listen|announce|backend|outsideProof|log|signal)$/,
    /'evaluation'>\.accuracy$|\.deadlineMs$|(?:ScenarioInput|ArmSettings), 'synchrony'>\.late$|(?:Settings|SwarmFile)(?:>|, 0>)?\.model$/,
    /Pipeline\.(?:using|prepareUnseen)$|readModel, 1>\.layers$|runArm, 0>\.\w+$/,
    /(?:'combine'>|formatSwarmFile|wiretap), 0>\.\+$|OwnRule, 'run'>, 0>\.\*$/,
  ],
  // A column's name may now be a number.
  f7370257: [/Input, 'data'>\.target$/],
  // `aggregate` or `run` may be missing, so both have the type `any`, as does `AttackChoice.kind`.
  c2db4067: [/OwnRule, 'run'>, 0>\.\*$/],
}

const kinds: readonly (readonly [TypeFlags, string])[] = [
  [TypeFlags.StringLike, 'string'],
  [TypeFlags.NumberLike, 'number'],
  [TypeFlags.BooleanLike, 'boolean'],
  [TypeFlags.Null, 'null'],
  [TypeFlags.Undefined, 'undefined'],
  [TypeFlags.Object | TypeFlags.Intersection, 'object'],
]

/** Returns the kinds of value that a type allows, such as `string | undefined`. A later release may add choices. */
function kindsOf(checker: Checker, type: Type | undefined): string {
  const parts = type?.isUnionType() ? type.getTypes() : [type]
  const names = parts.map((part) =>
    part && checker.getSignaturesOfType(part, SignatureKind.Call).length > 0
      ? 'Call'
      : (kinds.find(([flags]) => (part?.flags ?? 0) & flags)?.[1] ?? 'unknown'),
  )
  return names.includes('unknown') ? 'unknown' : [...new Set(names)].sort().join(' | ')
}

/** Returns the lines that hold the fields of a type, and those of its fields, arguments and results. */
function holdType(
  checker: Checker,
  release: string,
  text: string,
  type: Type | undefined,
  depth: number,
): string[] {
  const present = type && checker.getNonNullableType(type)
  if (present === undefined || depth === 0) return []
  const signatures = checker.getSignaturesOfType(present, SignatureKind.Call)
  const signature = signatures.at(-1)
  if (signature !== undefined)
    return [
      ...signature
        .getParameters()
        .flatMap((_, i) =>
          holdType(checker, release, `Argument<${text}, ${i}>`, checker.getParameterType(signature, i), 1),
        ),
      ...holdType(
        checker,
        release,
        `Result<${text}>`,
        awaited(checker, checker.getReturnTypeOfSignature(signature)),
        1,
      ),
    ]
  const fields = fieldsOf(checker, present)
  const isContradicted = (field: string) =>
    contradicted[release]?.some((pattern) => pattern.test(`${text}.${field}`))
  const symbols = checker.getPropertiesOfType(present).filter(({ name }) => fields.includes(name))
  if (symbols.length === 0 || isContradicted('*')) return []
  const inner = symbols.flatMap((field) =>
    holdType(checker, release, `Field<${text}, '${field.name}'>`, checker.getTypeOfSymbol(field), depth - 1),
  )
  const read = symbols.map(
    (field) =>
      `${field.name}: ${isContradicted(field.name) ? 'unknown' : kindsOf(checker, checker.getTypeOfSymbol(field))}`,
  )
  const required = symbols
    .filter(({ flags }) => !(flags & SymbolFlags.Optional))
    .map(({ name }) => `'${name}'`)
  const isWritten = text.startsWith('Argument<') && !present.isUnionType() && !isContradicted('+')
  return [
    `None<Unreadable<${text}, { ${read.join('; ')} }>>`,
    ...(isWritten ? [`None<NewlyRequired<${text}, ${required.join(' | ') || 'never'}>>`] : []),
    ...inner,
  ]
}

function awaited(checker: Checker, type: Type | undefined): Type | undefined {
  const isPromise = type?.isTypeReference() && type.getSymbol()?.name === 'Promise'
  return isPromise ? checker.getTypeArguments(type)[0] : type
}

/**
 * @param clone the folder of the release
 * @param entry the name of an entry point, such as `index`
 */
export function recordTypes(
  clone: string,
  entry: string,
  release: string,
): { readonly values: string[]; readonly text: string } {
  const api = new API({ cwd: clone })
  try {
    const [project] = api.createSnapshot({ openProjects: [join(clone, 'tsconfig.build.json')] }).getProjects()
    const file = project?.program.getSourceFile(join(clone, 'src', `${entry}.ts`))
    const module = file && project?.checker.getSymbolAtLocation(file)
    if (project === undefined || module === undefined) throw new Error(`${clone} has no src/${entry}.ts`)
    const { checker } = project
    const values: string[] = []
    const lines = checker.getExportsOfModule(module).flatMap((exported) => {
      const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported
      const isValue = (symbol.flags & SymbolFlags.Value) !== 0
      if (isValue) values.push(exported.name)
      const type = isValue ? checker.getTypeOfSymbol(symbol) : checker.getDeclaredTypeOfSymbol(symbol)
      const isGeneric = symbol.declarations.some((handle) =>
        Reflect.get(handle.resolve() ?? {}, 'typeParameters'),
      )
      const text = isValue ? `typeof m.${exported.name}` : `m.${exported.name}${isGeneric ? '<never>' : ''}`
      const held = holdType(checker, release, text, type, 2)
      if (symbol.flags & SymbolFlags.Interface) held.push(`None<Alternatives<${text}>>`)
      return held.length > 0 ? held : [text]
    })
    const helpers = [
      'Alternatives',
      'Argument',
      'Call',
      'Field',
      'NewlyRequired',
      'None',
      'Result',
      'Unreadable',
    ]
    const used = helpers.filter((name) =>
      lines.some((line) => new RegExp(`(?<![\\w.'])${name}\\b`).test(line)),
    )
    const head = [
      '// Written by scripts/releases/add.ts. Do not change it: a type error here means that programs of this release break.',
      `import type { ${used.join(', ')} } from '../../held-types.ts'`,
      `import type * as m from '../src/${entry}.ts'`,
    ]
    const list = lines.map((line) => `  ${line},`)
    return { values, text: [...head, '', 'export type Held = [', ...list, ']', ''].join('\n') }
  } finally {
    api.close()
  }
}
