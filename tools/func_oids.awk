# func_oids.awk prints types/func/func_oid.h, which names the OIDs of the built-in functions and of
# the core's operators. It reads the tables of types, functions and operators, in this order.
#
# A function is FN_ and its name, such as FN_TEXTLIKE. If the core has several functions of that
# name, the types of the arguments follow, as in FN_SUM_INT4. They always follow for the functions
# of extensions, so that adding an extension changes no other constant.
# An operator is OPR_ and the name of its function, such as OPR_INT8MUL.
BEGIN { FS = "[(,] *" }

function is_core(oid) { return oid < 7000 || oid > 9999 }

function argument_suffix(row,    count, i, oids, suffix) {
    sub(/.*ARGS\(/, "", row)
    sub(/\).*/, "", row)
    count = split(row, oids, /, */)
    for (i = 1; i <= count; i++)
        if (oids[i] in type_name)
            suffix = suffix "_" type_name[oids[i]]
    return suffix
}

# A constant that would stand for several objects is left out, so that its use does not compile.
function add(constant, oid) {
    constants[++n_constants] = constant
    value[constant] = oid
    meanings[constant]++
}

$1 == "TYPE" { type_name[$3] = $2 }
$1 == "FUNC" {
    functions[++n_functions] = $2
    name[$2] = toupper(substr($3, 2, length($3) - 2))
    arguments[$2] = argument_suffix($0)
    overloads[name[$2]] += is_core($2)
}
$1 == "OPER" && is_core($2) { add("OPR_" name[$7], $2) }

END {
    for (i = 1; i <= n_functions; i++) {
        oid = functions[i]
        is_unique = is_core(oid) && overloads[name[oid]] == 1
        repeats_core = !is_core(oid) && overloads[name[oid]] && arguments[oid] == ""
        if (!repeats_core)
            add("FN_" name[oid] (is_unique ? "" : arguments[oid]), oid)
    }

    print "/* Made by tools/func_oids.awk. */"
    print "#ifndef CAIRN_TYPES_FUNC_FUNC_OID_H"
    print "#define CAIRN_TYPES_FUNC_FUNC_OID_H"
    print "enum {"
    for (i = 1; i <= n_constants; i++)
        if (meanings[constants[i]] == 1)
            print "    " constants[i] " = " value[constants[i]] ","
    print "};"
    print "#endif"
}
