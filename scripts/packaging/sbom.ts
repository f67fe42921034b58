/**
 * Writes a software bill of materials (SBOM) with the CycloneDX project's library. `npm sbom` would describe the clone
 * instead of the package: it knows neither Node.js, nor the parts of libvips, nor the binaries of other platforms.
 */
import { spawnSync } from 'node:child_process'
import { Enums, Models, Serialize, Spec } from '@cyclonedx/cyclonedx-library'
import type { Component } from './licenses.ts'
import { manifest, root } from './version.ts'

export const sbomName = 'medoid.cdx.json'

const project = 'The medoid project'

/** Returns the time of the last commit; undefined for sources without git. */
function commitTime(): Date | undefined {
  const { status, stdout } = spawnSync('git', ['log', '-1', '--no-show-signature', '--format=%ct'], {
    cwd: root,
    encoding: 'utf8',
  })
  return status === 0 ? new Date(1000 * Number(stdout)) : undefined
}

/**
 * The SBOM has no serial number, and its time is that of the commit, so that two builds are equal.
 *
 * It lists the npm packages, the parts of libvips, and in a wheel the MNIST data and Node.js with OpenSSL, V8, libuv
 * and zlib. It lacks the other parts of Node.js and those of ONNX Runtime, whose licence texts are shipped anyway. Code
 * that a package does not declare, such as the Rust crates of librsvg, is in neither place.
 */
export function sbomOf(components: readonly Component[], timestamp = commitTime()): string {
  const bom = new Models.Bom()
  const listed = new Map<string, Models.Component>()
  // Some scanners skip nested components. So the list is flat, and the dependencies say what contains what.
  const add = (
    owner: Models.Component,
    { name, version, license, purl, cpe, supplier, isData, parts = [] }: Component,
  ) => {
    const bomRef = purl ?? name
    const type = isData ? Enums.ComponentType.Data : Enums.ComponentType.Library
    const entry =
      listed.get(bomRef) ??
      new Models.Component(type, name, { bomRef, version, purl, cpe, licenses: licenses(license) })
    const provider = supplier === undefined ? owner.supplier : organisation(supplier)
    if (provider !== undefined) entry.supplier ??= provider
    listed.set(bomRef, entry)
    bom.components.add(entry)
    owner.dependencies.add(entry.bomRef)
    for (const part of parts) add(entry, part)
  }
  const { name, version, description, license } = manifest
  // medoid has no purl, which would name a stranger's package on a registry.
  const about = {
    bomRef: name,
    version,
    description,
    licenses: licenses(license),
    supplier: organisation(project),
  }
  if (timestamp !== undefined) bom.metadata.timestamp = timestamp
  bom.metadata.authors.add(new Models.OrganizationalContact({ name: project }))
  bom.metadata.component = new Models.Component(Enums.ComponentType.Application, name, about)
  for (const component of components) add(bom.metadata.component, component)
  const serializer = new Serialize.JsonSerializer(new Serialize.JSON.Normalize.Factory(Spec.Spec1dot6))
  // The library's sorting would depend on the machine's locale.
  return serializer.serialize(bom, { sortLists: false, space: 2 })
}

const organisation = (name: string) => new Models.OrganizationalEntity({ name })

const licenses = (expression: string) =>
  new Models.LicenseRepository([new Models.LicenseExpression(expression)])
