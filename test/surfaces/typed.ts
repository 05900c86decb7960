/*
 * The public surfaces that exist only as TypeScript types. Each function returns one line per fact.
 */

import { basename, join, parse } from 'node:path'
import { ts } from '@ringset/tools/typescript.ts'
import { type SdkEntry, sdkEntries } from '../../cmd/packaging/sdk-entries.ts'
import { readText, root, writtenFiles } from '../tidy/files.ts'

function compile(paths: readonly string[]) {
  const { config } = ts.readConfigFile(join(root, 'tsconfig.json'), ts.sys.readFile)
  const { options } = ts.convertCompilerOptionsFromJson(config.compilerOptions, root)
  const rootNames = paths.map(path => join(root, path))
  const lib = ['lib.esnext.d.ts', 'lib.dom.d.ts']
  // By default, unrelated code affects the order of a union's members.
  const program = ts.createProgram(rootNames, { ...options, lib, stableTypeOrdering: true })
  const files = rootNames.map(name => program.getSourceFile(name)!)
  return { checker: program.getTypeChecker(), files }
}

const isOurs = (symbol: ts.Symbol): boolean =>
  !symbol.declarations?.some(each => each.getSourceFile().fileName.includes('/node_modules/'))

const isOptional = (symbol: ts.Symbol): boolean => (symbol.flags & ts.SymbolFlags.Optional) !== 0

function isPublic(member: ts.Symbol): boolean {
  const flags = member.valueDeclaration ? ts.getCombinedModifierFlags(member.valueDeclaration) : 0
  return (
    isOurs(member) &&
    !/^(#|prototype$)/.test(member.name) &&
    (flags & ts.ModifierFlags.NonPublicAccessibilityModifier) === 0 &&
    !member.getJsDocTags().some(({ name }) => name === 'internal')
  )
}

/** Describes exports, and the named types that a caller can reach from them. */
class Declarations {
  readonly lines: string[] = []
  readonly #checker: ts.TypeChecker
  readonly #visited = new Set<ts.Type | ts.Symbol>()

  constructor(checker: ts.TypeChecker) {
    this.#checker = checker
  }

  addExport(exported: ts.Symbol): void {
    const isAlias = exported.flags & ts.SymbolFlags.Alias
    const symbol = isAlias ? this.#checker.getAliasedSymbol(exported) : exported
    // The one namespace holds the server API's messages, which have a surface of their own.
    if (symbol.flags & ts.SymbolFlags.Module) return
    this.#addType(symbol)
    if (symbol.flags & ts.SymbolFlags.Value) {
      this.#describe(`value ${exported.name}`, this.#checker.getTypeOfSymbol(symbol))
    }
  }

  #addType(symbol: ts.Symbol): void {
    const { Class, Interface, TypeAlias } = ts.SymbolFlags
    if (!(symbol.flags & (Class | Interface | TypeAlias)) || this.#visited.has(symbol)) return
    this.#visited.add(symbol)
    const type = this.#checker.getDeclaredTypeOfSymbol(symbol)
    this.#describe(`type ${symbol.name}`, type)
    if (symbol.flags & Class || !/Options$/.test(symbol.name)) return
    const required = type.getProperties().filter(member => isPublic(member) && !isOptional(member))
    this.lines.push(`type ${symbol.name} requires [${required.map(({ name }) => name).sort()}]`)
  }

  #describe(name: string, type: ts.Type): void {
    const checker = this.#checker
    const { NoTruncation, InTypeAlias, UseAliasDefinedOutsideCurrentScope } = ts.TypeFormatFlags
    const flags = NoTruncation | UseAliasDefinedOutsideCurrentScope
    const add = (prefix: string, part: ts.Type, format = flags): void => {
      this.lines.push(prefix + checker.typeToString(part, undefined, format))
      this.#follow(part)
    }
    const members = type.getProperties().filter(isPublic)
    const signatures = [...type.getCallSignatures(), ...type.getConstructSignatures()]
    if (type.isUnion()) {
      for (const choice of type.types) add(`${name} | `, choice)
      return
    }
    if (members.length + signatures.length === 0) add(`${name} = `, type, flags | InTypeAlias)
    for (const signature of signatures) {
      this.lines.push(name + checker.signatureToString(signature, undefined, flags))
      this.#followSignature(signature)
    }
    for (const member of members) {
      const key = checker.symbolToString(member) + (isOptional(member) ? '?' : '')
      add(`${name}.${key}: `, checker.getTypeOfSymbol(member))
    }
  }

  #followSignature(signature: ts.Signature): void {
    for (const each of signature.parameters) this.#follow(this.#checker.getTypeOfSymbol(each))
    this.#follow(signature.getReturnType())
  }

  #follow(type: ts.Type): void {
    if (this.#visited.has(type)) return
    this.#visited.add(type)
    const typeArguments = type.aliasTypeArguments ?? (type as ts.TypeReference).typeArguments ?? []
    for (const each of typeArguments) this.#follow(each)
    const symbol = type.aliasSymbol ?? type.getSymbol()
    if (symbol && !isOurs(symbol)) return
    if (symbol) this.#addType(symbol)
    if (symbol && this.#visited.has(symbol)) return
    if (type.isUnionOrIntersection()) for (const each of type.types) this.#follow(each)
    for (const signature of type.getCallSignatures()) this.#followSignature(signature)
    for (const member of type.getProperties().filter(isPublic)) {
      this.#follow(this.#checker.getTypeOfSymbol(member))
    }
  }
}

/** The exports of each entry point of the npm package, with their signatures. */
export function typeScriptSurface(): string[] {
  const manifest = JSON.parse(readText('package.json'))
  const entries = Object.entries<{ default: string; browser?: string }>(manifest.exports).flatMap(
    ([name, { default: built, browser }]) => [
      { name: `ringset${name.slice(1)}`, built },
      ...(browser ? [{ name: `ringset${name.slice(1)} (browser)`, built: browser }] : [])
    ]
  )
  const sourceOf = (built: string) => sdkEntries[parse(built).name as SdkEntry]
  const { checker, files } = compile(entries.map(({ built }) => sourceOf(built)))
  const declarations = new Declarations(checker)
  const names = files.flatMap((file, i) => {
    const exported = checker.getExportsOfModule(checker.getSymbolAtLocation(file)!)
    for (const symbol of exported) declarations.addExport(symbol)
    return exported.map(({ name }) => `${entries[i]!.name} exports ${name}`)
  })
  return [...names, ...declarations.lines]
}

/** The documented fields that commands print with `--json`, by the name of their source file. */
export function jsonOutputSurface(): string[] {
  const lastCells = readText('docs/reference/cli.md').match(/[^|\n]+(?=\|$)/gm)!
  const documented = new Set(lastCells.join().match(/\w+/g))
  const sources = writtenFiles().filter(
    path => /^(src|cmd)\/[^.]+\.ts$/.test(path) && readText(path).includes('printJson')
  )
  const { checker, files } = compile(sources)
  const fieldLines = (type: ts.Type, path: string, depth: number): string[] => {
    if (type.isUnion()) return type.types.flatMap(each => fieldLines(each, path, depth))
    if (checker.isArrayType(type)) return fieldLines(type.getNumberIndexType()!, `${path}[]`, depth)
    if (type.flags & ts.TypeFlags.StringLike) return [`${path} string`]
    if (type.flags & ts.TypeFlags.NumberLike) return [`${path} number`]
    if (type.flags & ts.TypeFlags.BooleanLike) return [`${path} boolean`]
    return (depth === 0 ? [] : type.getProperties())
      .filter(field => isOurs(field) && documented.has(field.name))
      .flatMap(field =>
        fieldLines(checker.getTypeOfSymbol(field), `${path}.${field.name}`, depth - 1)
      )
  }
  const lines: string[] = []
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node) && /^printJson(Line)?$/.test(node.expression.getText())) {
      const name = basename(node.getSourceFile().fileName, '.ts')
      lines.push(...fieldLines(checker.getTypeAtLocation(node.arguments[0]!), `${name}: `, 3))
    }
    node.forEachChild(visit)
  }
  files.forEach(visit)
  return lines
}
