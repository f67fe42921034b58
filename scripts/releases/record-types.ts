/** Writes down the public types of a release as a TypeScript file. The type check fails once one of their fields is gone. */
import { join } from 'node:path'
import { API, type Checker, SignatureKind, SymbolFlags, type Type } from 'typescript/unstable/sync'

/** Returns the fields that a program can read. Those of arrays, promises and other built-in types are left out. */
function fieldsOf(checker: Checker, type: Type | undefined): string[] {
  const present = type && checker.getNonNullableType(type)
  return (present ? checker.getPropertiesOfType(present) : [])
    .filter(({ declarations }) => !declarations.some(({ path }) => path.includes('/node_modules/')))
    .map(({ name }) => name)
    .filter((name) => /^[a-z]\w*$/i.test(name) && name !== 'length' && name !== 'brand')
}

/** Returns the lines that hold the fields of a type, and those of its fields, arguments and results. */
function holdType(checker: Checker, text: string, type: Type | undefined, depth: number): string[] {
  const present = type && checker.getNonNullableType(type)
  if (present === undefined || depth === 0) return []
  const signatures = checker.getSignaturesOfType(present, SignatureKind.Call)
  const signature = signatures.at(-1)
  if (signature !== undefined)
    return [
      ...signature
        .getParameters()
        .flatMap((_, i) =>
          holdType(checker, `Argument<${text}, ${i}>`, checker.getParameterType(signature, i), 1),
        ),
      ...holdType(
        checker,
        `Result<${text}>`,
        awaited(checker, checker.getReturnTypeOfSignature(signature)),
        1,
      ),
    ]
  const fields = fieldsOf(checker, present)
  const inner = checker
    .getPropertiesOfType(present)
    .filter(({ name }) => fields.includes(name))
    .flatMap((field) =>
      holdType(checker, `Field<${text}, '${field.name}'>`, checker.getTypeOfSymbol(field), depth - 1),
    )
  const names = fields.map((name) => `'${name}'`).join(' | ')
  return fields.length === 0 ? [] : [`Pick<NonNullable<${text}>, ${names}>`, ...inner]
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
): { readonly values: string[]; readonly text: string } {
  const api = new API({ cwd: clone })
  try {
    const [project] = api.updateSnapshot({ openProjects: [join(clone, 'tsconfig.build.json')] }).getProjects()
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
      const held = holdType(checker, text, type, 2)
      return held.length > 0 ? held : [text]
    })
    const head = [
      '// Written by scripts/releases/add.ts. Do not change it: a type error here means that programs of this release break.',
      "import type { Argument, Field, Result } from '../../held-types.ts'",
      `import type * as m from '../src/${entry}.ts'`,
    ]
    const list = lines.map((line) => `  ${line},`)
    return { values, text: [...head, '', 'export type Held = [', ...list, ']', ''].join('\n') }
  } finally {
    api.close()
  }
}
