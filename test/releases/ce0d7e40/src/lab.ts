export * from '../../../../src/lab.ts'
