/**
 * Writes what an artefact contains: `licenses.txt` has the notices, and `sbom.cdx.json` is the list
 * in CycloneDX 1.6 format. The output is reproducible. The bundlers report the contents, because
 * the lock file also lists code that is not shipped.
 */
import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { type Component, componentsOf } from './components.ts'
import { manifestOf } from './libraries.ts'

const root = join(import.meta.dirname, '../../..')
/** CycloneDX reserves this property for the folder in which npm has installed a package. */
const folderProperty = 'cdx:npm:package:path'

export interface Artefact {
  readonly name: string
  /** The folders of the libraries that the artefact contains. */
  readonly libraries: readonly string[]
  /** The components of the artefact that are not from npm. */
  readonly others?: readonly Component[]
  /**
   * The folders of the libraries that npm installs alongside the artefact. They get only a notice.
   */
  readonly installed?: readonly string[]
}

/** Writes both files into `folder`. */
export function writeContents(folder: string, artefact: Artefact): void {
  const { name, libraries, others = [], installed = [] } = artefact
  const contained = distinct([...libraries.flatMap(componentsOf), ...others])
  const noticed = distinct([...contained, ...installed.flatMap(componentsOf)])
  writeFileSync(join(folder, 'licenses.txt'), notices(name, noticed))
  writeFileSync(join(folder, 'sbom.cdx.json'), billOfMaterials(name, contained))
}

/** The folders of the libraries that `writeContents` has listed for a part of an artefact. */
export function listedLibraries(folder: string): string[] {
  const list: { components: { properties?: { name: string; value: string }[] }[] } = JSON.parse(
    readFileSync(join(folder, 'sbom.cdx.json'), 'utf8')
  )
  return list.components
    .flatMap(component => component.properties ?? [])
    .flatMap(({ name, value }) => (name === folderProperty ? join(root, value) : []))
}

/** Removes duplicates, because npm may install the same library version in several folders. */
function distinct(components: readonly Component[]): Component[] {
  const byPurl = new Map(components.map(component => [component.purl, component]))
  return [...byPurl.keys()].sort().map(purl => byPurl.get(purl)!)
}

function notices(artefact: string, components: readonly Component[]): string {
  const { version, license } = manifestOf(root)
  const head = `${artefact} ${version} is under the licence ${license}. It includes the following third-party software.`
  const entries = components.map(
    ({ name, version, license, notice }) => `==== ${name} ${version} (${license})\n\n${notice}`
  )
  // Add a byte order mark, because the file may be served to browsers without a charset.
  return `\uFEFF${[head, ...entries].join('\n\n')}\n`
}

function billOfMaterials(name: string, contained: readonly Component[]): string {
  const { version, license } = manifestOf(root)
  const licenses = [{ expression: license }]
  const metadata = { component: { type: 'application', 'bom-ref': name, name, version, licenses } }
  const components = contained.map(({ name, version, license, purl, cpe, folder }) => ({
    type: 'library',
    'bom-ref': purl,
    name,
    version,
    licenses: [{ expression: license }],
    purl,
    cpe,
    properties: folder && [{ name: folderProperty, value: relative(root, folder) }]
  }))
  const list = {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    serialNumber: `urn:uuid:${uuidOf(JSON.stringify([metadata, components]))}`,
    version: 1,
    metadata,
    components,
    dependencies: [{ ref: name, dependsOn: contained.map(({ purl }) => purl) }]
  }
  return `${JSON.stringify(list, undefined, 2)}\n`
}

/** A version 8 UUID derived from the hash of a string (RFC 9562, appendix B.2). */
function uuidOf(text: string): string {
  const hash = createHash('sha256').update(text).digest('hex')
  return hash.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/, '$1-$2-8$3-8$4-$5')
}
