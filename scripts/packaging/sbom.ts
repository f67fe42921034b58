/**
 * Writes a software bill of materials (SBOM) with the CycloneDX project's library. `npm sbom` would describe the clone
 * instead of the package: it knows neither Node.js, nor the parts of libvips, nor the binaries of other platforms.
 */
import { Enums, Models, Serialize, Spec } from '@cyclonedx/cyclonedx-library'
import type { Component } from './licenses.ts'
import { manifest } from './version.ts'

export const sbomName = 'medoid.cdx.json'

/** The SBOM has neither a time nor a serial number, so that two builds are equal. */
export function sbomOf(components: readonly Component[]): string {
  const bom = new Models.Bom()
  const listed = new Map<string, Models.Component>()
  // Some scanners skip nested components. So the list is flat, and the dependencies say what contains what.
  const add = (
    owner: Models.Component,
    { name, version, license, purl, cpe, isData, parts = [] }: Component,
  ) => {
    const bomRef = purl ?? name
    const type = isData ? Enums.ComponentType.Data : Enums.ComponentType.Library
    const entry =
      listed.get(bomRef) ??
      new Models.Component(type, name, { bomRef, version, purl, cpe, licenses: licenses(license) })
    listed.set(bomRef, entry)
    bom.components.add(entry)
    owner.dependencies.add(entry.bomRef)
    for (const part of parts) add(entry, part)
  }
  const { name, version, description, license } = manifest
  // medoid has no purl, which would name a stranger's package on a registry.
  const about = { bomRef: name, version, description, licenses: licenses(license) }
  bom.metadata.component = new Models.Component(Enums.ComponentType.Application, name, about)
  for (const component of components) add(bom.metadata.component, component)
  const serializer = new Serialize.JsonSerializer(new Serialize.JSON.Normalize.Factory(Spec.Spec1dot6))
  // The library's sorting would depend on the machine's locale.
  return serializer.serialize(bom, { sortLists: false, space: 2 })
}

const licenses = (expression: string) =>
  new Models.LicenseRepository([new Models.LicenseExpression(expression)])
