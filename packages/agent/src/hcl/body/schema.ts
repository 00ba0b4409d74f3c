// SPDX-License-Identifier: MPL-2.0
// What a body may contain.

/** An attribute that an HCL body may contain. */
export interface AttributeSchema {
  readonly name: string;
  readonly required?: boolean;
}

/** A block type that an HCL body may contain. */
export interface BlockSchema {
  readonly type: string;
  /** One name per label, used in messages ("name"). Absent or empty: no labels. */
  readonly labels?: readonly string[];
  /**
   * Accepts blocks with fewer or more labels as they are; the reader of the block checks them.
   * In JSON the number of names in `labels` still says how many levels of keys are labels.
   */
  readonly anyLabels?: boolean;
}

/** The attributes and blocks that an HCL body may contain. */
export interface BodySchema {
  readonly attributes: readonly AttributeSchema[];
  readonly blocks: readonly BlockSchema[];
}

/**
 * Builds an HCL body schema from attribute names, and block types with their label names: `schemaOf(['cpu'], { task:
 * ['name'], logs: [] })`.
 */
export function schemaOf(
  attributes: readonly string[],
  blocks: Readonly<Record<string, readonly string[]>> = {},
): BodySchema {
  return {
    attributes: attributes.map((name) => ({ name })),
    blocks: Object.entries(blocks).map(([type, labels]) => ({ type, labels })),
  };
}
