/* year_range.h: turns a comparison of a column's year with a constant into a range of the column,
 * which indexes, zone maps and histograms can use.
 *
 *     extract(year FROM at) = 2017   ->   at >= '2017-01-01' AND at < '2018-01-01'
 *
 * The two are equal for nulls and infinite values too. A timestamp with time zone is left alone,
 * because its year depends on the session. So is a table whose indexes or partitions may be defined
 * by the expression as it was written. date_part of a date is left alone too. It converts the date
 * to a timestamp, which fails after the year 294276, and a range would hide that error.
 */
#ifndef CAIRN_PLANNER_OPT_YEAR_RANGE_H
#define CAIRN_PLANNER_OPT_YEAR_RANGE_H

struct expr;
struct planner;

/* Returns the range that is equivalent to the condition `term`, or else `term` itself. */
struct expr *year_range_rewrite(struct planner *p, struct expr *term);

#endif
