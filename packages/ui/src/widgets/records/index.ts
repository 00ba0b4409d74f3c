// SPDX-License-Identifier: MPL-2.0
// Lists and forms for small named objects, such as namespaces and quotas. Knows no particular kind of object.

export { conflictOf, type Edit, Editing, labeledLines } from './editing.tsx';
export {
  commaList,
  metaField,
  nameFields,
  type RecordField,
  type RecordKind,
  wholeNumber,
} from './record-kind.ts';
export { RecordList } from './record-list.tsx';
