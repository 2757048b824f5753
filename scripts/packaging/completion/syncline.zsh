#compdef syncline
# The program knows its commands. Where it offers nothing, zsh offers files.
local -a offers
offers=(${(f)"$(syncline __complete "${(@)words[2,CURRENT]}" | tr '\t' :)"})
_describe syncline offers || _files
