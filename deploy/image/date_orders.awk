# Reads the C library's locale sources, and prints the name of each locale whose dates have the order DMY or
# YMD, with that order. As in PostgreSQL's initdb, a format without a numeric month counts as MDY.
FNR == 1 { name = FILENAME; sub(/.*\//, "", name) }
$1 == "LC_TIME" { in_time = 1 }
$1 == "END" { in_time = 0 }
in_time && $1 == "copy" { split($0, parts, "\""); source[name] = parts[2] }
in_time && $1 == "d_fmt" { source[name] = name; format[name] = $0 }

END {
    for (name in source) {
        origin = name
        while (origin in source && source[origin] != origin)
            origin = source[origin]
        text = format[origin]
        gsub(/%F/, "%Y%m%d", text)
        year = match(text, /%-?[yY]/)
        month = match(text, /%-?m/)
        day = match(text, /%-?[de]/)
        if (year && month && day && year < month && month < day)
            print name, "YMD"
        else if (year && month && day && day < month)
            print name, "DMY"
    }
}
