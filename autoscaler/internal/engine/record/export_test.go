package record

const Version = recordVersion
