/* float_scan.h: fast conversion of ordinary decimal numbers to single precision.
 *
 * The number is computed in double precision, with an error of a few units in the last place.
 * Rounding it again gives the nearest float unless it is that close to the midpoint of two floats.
 * Such numbers, and all unusual spellings, are left to strtof.
 */
#ifndef CAIRN_TYPES_TYPE_SCALAR_FLOAT_SCAN_H
#define CAIRN_TYPES_TYPE_SCALAR_FLOAT_SCAN_H

/* Reads the number at the start of the text like strtof, and returns its end, which is `text` if
 * there is no number. Sets *is_out_of_range if the number became infinite or zero by rounding. */
const char *float_scan(const char *text, const char *end, float *out, bool *is_out_of_range);

#endif
